#include "services/daemon/distribution/fetch.h"

#include "core/model/image_reference.h"
#include "services/daemon/distribution/peer_source.h"

namespace es::daemon::distribution {

namespace {

images::RemoteName name_or_id(const std::string& reference, const std::string& digest) {
  if (is_digest(reference)) return {{}, {}, {}, {}, reference};
  images::RemoteName name = images::RemoteName::parse(reference).value();
  if (!digest.empty()) name.digest = digest;
  return name;
}

// Connects a job to the Distributor on the loop's thread.
class JobSelector final : public SourceSelector {
 public:
  JobSelector(const loop::Job& job, Exchange& exchange, es::distribution::FetchId id)
      : job_(job), exchange_(&exchange), id_(id) {}

  Result<wire::ImageOffer> current() override {
    return job_.call<wire::ImageOffer>([exchange = exchange_, id = id_](auto done) {
      exchange->await_source(id, std::move(done));
    });
  }
  void received(NodeId from, uint64_t bytes) override {
    job_.post([exchange = exchange_, id = id_, from, bytes] {
      exchange->distributor().received(id, from, bytes);
    });
  }
  void failed(NodeId from, Error error) override {
    job_.post([exchange = exchange_, id = id_, from, error = std::move(error)] {
      exchange->distributor().source_failed(id, from, error);
      exchange->advance();
    });
  }

 private:
  const loop::Job& job_;
  Exchange* exchange_;
  es::distribution::FetchId id_;
};

}  // namespace

Fetch::Fetch(const loop::Job& job, const Context& context, ports::PullRequest request,
             const std::string& digest)
    : job_(job),
      context_(context),
      request_(std::move(request)),
      name_(name_or_id(request_.reference, digest)),
      repository_(name_, request_.login, context.settings, job.cancellation()) {}

Result<std::string> Fetch::resolve() {
  ES_TRY(ports::RegistryEntry entry, repository_.resolve());
  return std::move(entry.digest);
}

Result<std::string> Fetch::for_user(ports::ImageDistribution::OnProgress on_progress) {
  is_for_user_ = true;
  ES_TRY(const std::string digest, resolve());
  ES_CHECK(install({job_, repository_, std::move(on_progress)}, digest));
  return digest;
}

Status Fetch::pull() {
  ES_TRY(const std::string digest, resolve());
  // Copies that wait for a layer of this pull have not stalled.
  JobSelector reports(job_, context_.exchange, 0);
  return install({job_, repository_, [&](const ports::LayerProgress&) { reports.received({}, 0); }},
                 digest);
}

Status Fetch::copy(es::distribution::FetchId id) {
  JobSelector selector(job_, context_.exchange, id);
  PeerSource source(job_, context_.exchange.blob_client(), context_.installer.store(), selector,
                    name_.digest);
  return install({job_, source}, name_.digest);
}

Status Fetch::install(const Installer::Request& request, const std::string& digest) {
  ES_TRY(images::RemoteImage remote,
         images::describe_image(request.source, digest, request_.platform));
  ports::Image& image = remote.planned.image;
  if (!runs(request_.platform, image.platform))
    return unsupported("the image is for " + platform_text(image.platform) + ", not for " +
                       platform_text(request_.platform));
  image.is_copy = true;
  if (digest != image.id) image.digests = {name_.repository + "@" + digest};
  if (!name_.tag.empty()) image.tags = {name_.repository + ":" + name_.tag};
  if (!is_for_user_) image.copied_tags = image.tags;
  return context_.installer.install(request, std::move(remote));
}

}  // namespace es::daemon::distribution
