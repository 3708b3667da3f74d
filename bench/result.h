// One measured line beside one peer, and how lines are printed: the format of `tools/bench`.
#ifndef BLIXARD_BENCH_RESULT_H_
#define BLIXARD_BENCH_RESULT_H_

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace blixard::bench {

struct Range {
  double lowest = 0;
  double highest = 0;
};

// Returns nullopt for fewer than two samples, which say nothing about the spread.
std::optional<Range> RangeOf(const std::vector<double>& samples);

// The range of one field over several rounds.
template <class Round>
std::optional<Range> RangeOf(const std::vector<Round>& rounds, double Round::* field,
                             double scale = 1) {
  std::vector<double> samples;
  samples.reserve(rounds.size());
  for (const Round& round : rounds) samples.push_back(round.*field * scale);
  return RangeOf(samples);
}

struct Result {
  std::string group = {};
  std::string subject = {};
  double value = 0;
  std::optional<Range> range = {};  // of the rounds that `value` is the median of
  std::string unit = {};
  std::string peer = {};  // empty: none
  std::optional<double> peer_value = {};
  std::optional<double> ratio = {};  // how many times better than the peer; below 1: worse
  // The spread of the ratio over the rounds that it is the median of.
  std::optional<double> lowest_ratio = {};
  std::optional<double> highest_ratio = {};
  std::string target = {};           // "<= 1.5 ns", ">= 4 times"; empty: only shown
  std::optional<bool> reached = {};  // absent without a target
};

// A line per result, columns aligned, and how many targets were reached. The spread has a column if
// any result has one.
void PrintText(const std::vector<Result>& results, std::FILE* out);
// A list with an object per line; absent values are null.
void PrintJson(const std::vector<Result>& results, std::FILE* out);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RESULT_H_
