// Prometheus' metric families in one expression each.
#ifndef BLIXARD_RPC_MONITORING_METRIC_FAMILIES_H_
#define BLIXARD_RPC_MONITORING_METRIC_FAMILIES_H_

#include <prometheus/client_metric.h>
#include <prometheus/metric_family.h>

#include <string>
#include <vector>

namespace blixard::rpc {

using MetricFamilies = std::vector<prometheus::MetricFamily>;

// One line of a family. The values of a label are few, and none is a user's text.
struct MetricSample {
  std::vector<prometheus::ClientMetric::Label> labels = {};
  double value = 0;
};

struct MetricName {
  std::string name;  // with its unit; of what only grows it ends with _total
  std::string help;
};

// Converts a count to a sample's value.
double Number(auto value) { return static_cast<double>(value); }

// What may fall.
prometheus::MetricFamily GaugeOf(const MetricName& name, const std::vector<MetricSample>& samples);
prometheus::MetricFamily GaugeOf(const MetricName& name, double value);
// What only grows, from 0 at the start of the process.
prometheus::MetricFamily CounterOf(const MetricName& name,
                                   const std::vector<MetricSample>& samples);
prometheus::MetricFamily CounterOf(const MetricName& name, double value);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_METRIC_FAMILIES_H_
