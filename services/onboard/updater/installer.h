#pragma once
// Installer: does the work of each updater::Stage for one bundle. core/updater decides which are needed.

#include <optional>
#include <vector>

#include "core/updater/step.h"
#include "platform/linux/os/file_handle.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/stack/deployment.h"
#include "services/onboard/updater/bundle_source.h"
#include "services/onboard/updater/options.h"

namespace es::client::channel {

class Installer {
 public:
  // `header` is that of `source`, which must outlive this object. `id` is the one that the rules use.
  Installer(UpdaterContext context, BundleSource& source, bundle::Header header, BundleId id)
      : context_(context), source_(source), header_(std::move(header)), id_(std::move(id)) {}

  const BundleSource& source() const { return source_; }
  // Blocks. Pre: the stages come in their order.
  updater::Outcome run(const updater::Install& step);
  // Ends what Stage::kLockNode has begun.
  void unlock_node() { node_lock_ = {}; }

 private:
  using Parts = std::vector<const bundle::Part*>;

  Status run_stage(const updater::Install& step, updater::Outcome& out);
  Status open();
  Status check_nodes_fit();
  Status upload_upgrade();
  Status lock_node();
  Result<Parts> own_images() const;
  Result<Parts> images_to_load(bool prints) const;
  Status set_alerts(bool keeps_existing);
  Result<bool> read_stacks();
  Status fetch_images();
  Status load_images();
  Status await_stacks();
  Status record_on_node();

  const UpdaterContext context_;
  const Console& console_ = context_.console;
  EngineClient& engine_ = context_.engine;
  BundleSource& source_;
  const bundle::Header header_;
  const bundle::Manifest& manifest_ = header_.manifest;
  const BundleId id_;
  std::optional<bundle::BundleFile> file_;
  os::FileHandle node_lock_;
  std::optional<Deploy> release_;  // from Stage::kReadStacks on
};

}  // namespace es::client::channel
