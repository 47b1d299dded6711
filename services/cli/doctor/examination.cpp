#include "services/cli/doctor/examination.h"

namespace es::cli {

void Examination::note(const char* topic, std::string sentence) {
  findings.push_back({topic, Verdict::kNote, std::move(sentence)});
}

void Examination::judge(const char* topic, std::string trouble, std::string good) {
  const bool is_good = trouble.empty();
  findings.push_back(
      {topic, is_good ? Verdict::kGood : Verdict::kWrong, std::move(is_good ? good : trouble)});
}

void Examination::judge_all(const char* topic, const std::vector<std::string>& troubles,
                            std::string good) {
  for (const std::string& trouble : troubles) judge(topic, trouble, {});
  if (troubles.empty()) judge(topic, {}, std::move(good));
}

bool Examination::can_check(const char* topic) {
  if (!is_root) note(topic, "not checked; run this command with sudo");
  return is_root;
}

}  // namespace es::cli
