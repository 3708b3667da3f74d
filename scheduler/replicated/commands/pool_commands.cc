// The commands that create, change and delete pools.

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler::commands {
namespace {

Result ResultOf(const absl::Status& status) {
  if (absl::IsInvalidArgument(status)) return Refuse(OutcomeCode::kBadArgument, status.message());
  if (absl::IsFailedPrecondition(status)) return Refuse(OutcomeCode::kUnsuitable, status.message());
  return status.ok() ? Result{} : Refuse(CodeOf(status), status.message());
}

// Nothing could tell which of the two a node's disks are on.
Result CheckOnlyDefault(const Editor& editor, const PoolSpec& pool) {
  const Fleet& fleet = editor.fleet();
  const PoolId own = fleet.pools().Find(pool.name);
  if (!pool.is_default_storage) return {};
  if (own != kNoPool && fleet.pools().at(own).spec.is_default_storage &&
      fleet.pools().at(own).spec.selector == pool.selector)
    return {};
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const PoolId other = fleet.pools().DefaultOf(row);
    if (other == kNoPool || other == own || !fleet.attributes(row).MatchesAll(pool.selector))
      continue;
    return Refuse(OutcomeCode::kUnsuitable, editor.Describe(Fleet::IdOfRow(row)),
                  " already has the default storage pool \"", fleet.pools().at(other).spec.name,
                  "\"");
  }
  return {};
}

}  // namespace

Result SetPool(Editor& editor) {
  const Body::PoolChange& change = editor.command().set_pool();
  const PoolTable& pools = editor.fleet().pools();
  PoolSpec pool = {.name = std::string(editor.request().name)};
  if (const PoolId id = pools.Find(pool.name); id != kNoPool) pool = pools.at(id).spec;
  if (change.has_selector()) {
    PoolSpec given = {.name = pool.name};
    if (const absl::Status valid = DecodePool(change.selector(), given); !valid.ok())
      return ResultOf(valid);
    pool.selector = std::move(given.selector);
  }
  if (change.has_capacity()) pool.capacity = change.capacity();
  if (change.unlimited()) pool.capacity.reset();
  if (change.has_overcommit()) pool.overcommit = change.overcommit();
  if (change.has_is_default_storage()) pool.is_default_storage = change.is_default_storage();
  if (Result single = CheckOnlyDefault(editor, pool); !single.ok()) return single;
  std::string encoded;
  EncodePool(pool, encoded);
  const absl::Status fits = CheckSpecSize("selector", encoded.size());
  return ResultOf(fits.ok() ? editor.SetPool(pool.name, encoded) : fits);
}

Result DeletePool(Editor& editor) { return ResultOf(editor.SetPool(editor.request().name, "")); }

}  // namespace blixard::scheduler::commands
