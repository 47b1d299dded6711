#include "services/daemon/api/documents/metric_list.h"

#include <array>
#include <cstdio>

namespace es::daemon::api {

namespace {

// With more digits, 0.1 would be 0.10000000000000001.
std::string sample_number(double value) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.15g", value);
  return text.data();
}

void put_sample(std::string& out, std::string_view name, const Labels& labels, double value) {
  out += name;
  char separator = '{';
  for (const auto& [label, text] : labels) {
    if (text.empty()) continue;
    out += separator + label + "=\"";
    for (const char c : text) {
      if (c == '\n' || c == '"' || c == '\\') out += '\\';
      out += c == '\n' ? 'n' : c;
    }
    out += '"';
    separator = ',';
  }
  out += (separator == ',' ? "} " : " ") + sample_number(value) + "\n";
}

}  // namespace

std::string& MetricList::family(std::string_view name, std::string_view help,
                                std::string_view type) {
  std::string& lines = families_[std::string(name)];
  if (!lines.empty()) return lines;
  lines.append("# HELP ").append(name).append(" ").append(help).append("\n");
  return lines.append("# TYPE ").append(name).append(" ").append(type).append("\n");
}

void MetricList::counter(std::string_view name, std::string_view help, Value value,
                         const Labels& labels) {
  if (value.number) put_sample(family(name, help, "counter"), name, labels, *value.number);
}

void MetricList::gauge(std::string_view name, std::string_view help, Value value,
                       const Labels& labels) {
  if (value.number) put_sample(family(name, help, "gauge"), name, labels, *value.number);
}

void MetricList::histogram(std::string_view name, std::string_view help,
                           const Histogram& durations) {
  std::string& lines = family(name, help, "histogram");
  const std::string prefix(name);
  double count = 0;
  for (size_t i = 0; i < durations.counts.size(); ++i) {
    count += static_cast<double>(durations.counts[i]);
    const std::string bound = i < Histogram::kBounds.size()
                                  ? sample_number(*in_seconds(Histogram::kBounds[i].ns))
                                  : "+Inf";
    put_sample(lines, prefix + "_bucket", {{"le", bound}}, count);
  }
  put_sample(lines, prefix + "_sum", {}, *in_seconds(durations.sum.ns));
  put_sample(lines, prefix + "_count", {}, count);
}

std::string MetricList::text() const {
  std::string out;
  for (const auto& [name, lines] : families_) out += lines;
  return out;
}

}  // namespace es::daemon::api
