#include "core/updater/memory.h"

#include <utility>

#include "core/updater/situation.h"

namespace es::updater {

// A server that has failed stays due, because the link may be up only now and then.
void Memory::note(const Facts& facts, const Step& step, Outcome outcome) {
  const Ask* const ask = std::get_if<Ask>(&step);
  if (ask == nullptr) {
    run.last = std::move(outcome);
    return;
  }
  run.answers[ask->source] = outcome.status();
  SourceNotes& source = notes.sources[ask->source];
  source.has_failed = !outcome.ok();
  source.runs_until_poll = outcome.ok() ? kRunsPerPoll : 0;
  source.answer_day = day_of(facts.now);
}

}  // namespace es::updater
