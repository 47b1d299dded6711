#pragma once
// MetricList: collects samples, and prints them in the format of Prometheus ("Exposition formats",
// text, version 0.0.4).

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/histogram.h"
#include "core/model/meta.h"

namespace es::daemon::api {

class MetricList {
 public:
  // A number of any type, or an optional one. An unknown value gives no sample.
  struct Value {
    template <class T>
    Value(T known) : number(static_cast<double>(known)) {}
    template <class T>
    Value(const std::optional<T>& reading) {
      if (reading) number = static_cast<double>(*reading);
    }
    std::optional<double> number;
  };

  // Each adds one series. The series of one name must have the same type and help, and different
  // labels. `help` is one line without a backslash. A label with an empty value is left out.
  void counter(std::string_view name, std::string_view help, Value value,
               const Labels& labels = {});
  void gauge(std::string_view name, std::string_view help, Value value, const Labels& labels = {});
  void histogram(std::string_view name, std::string_view help, const Histogram& durations);

  // Sorted by name.
  std::string text() const;

 private:
  std::string& family(std::string_view name, std::string_view help, std::string_view type);

  std::map<std::string, std::string> families_;  // by name: its lines
};

// Converts nanoseconds to the base unit of Prometheus.
inline std::optional<double> in_seconds(std::optional<int64_t> ns) {
  return ns ? std::optional(static_cast<double>(*ns) / 1e9) : std::nullopt;
}

}  // namespace es::daemon::api
