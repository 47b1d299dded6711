#pragma once
// Maintains Node::images and Cluster::former_images. No function writes if nothing has changed.

#include <vector>

#include "core/state/draft.h"

namespace es::orchestrator {

// Records what a node has reported, and keeps what the leader has added to its earlier report.
void record_images(state::Draft& draft, NodeId node, std::vector<StoredImage> reported,
                   WallTime wall = {});

// Marks the loaded images that an update leaves neither in use nor as the target of a rollback.
// The images of `after` lose their mark.
void mark_superseded_images(state::Draft& draft, const Service& before, const Service& after);

// The same for the images of a release that has failed, or is no longer kept.
// `after` replaces its service in the draft.
void mark_superseded_images(state::Draft& draft, std::vector<std::string> old,
                            const Service& after = {});

// Sets StoredImage::is_pulled_over for each of these digests under its name.
void mark_pulled_over(state::Draft& draft, const Labels& digests);

// Records the image of a service that is being removed, if it is pinned and from a registry.
void remember_image(state::Draft& draft, const ServiceSpec& spec);

}  // namespace es::orchestrator
