#pragma once
// The object store keeps the content of each regular file of all layers once (docs/decisions/0059).
// In a layer, such a file is a stub: it has the size, owner, mode and times, but no blocks, and
// overlayfs follows its attributes `metacopy` and `redirect` to the object.
//
//   STORE/.es-objects/NAME   an object; STORE is the lowest layer of a mount
//   LAYER/.es-objects/NAME   a hard link to each object of the layer, so the link count says
//                            whether another layer needs it
//
// NAME comes from the size and the first bytes, so that a large file is recognized before it is
// written. It proves nothing: the content is compared byte by byte.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/os/write_pacer.h"

namespace es::layers {

inline constexpr std::string_view kObjectsDirectory = ".es-objects";

// Writes the files of one layer. Writers of several layers may run at the same time.
class ObjectWriter {
 public:
  struct Content {
    uint64_t size = 0;                                 // above 0
    std::function<Result<std::string_view>()> next;    // empty at the end
    std::function<Status(uint64_t bytes)> will_write;  // its error ends the write
  };

  // Returns nothing if the file system cannot keep the attributes of stubs. Pre: the layer is
  // empty. `pacer` outlives the writer. Errors: kIo.
  static Result<std::optional<ObjectWriter>> open(const std::string& store, const RootedDir& layer,
                                                  os::WritePacer& pacer);

  // Creates a file with mode 0600. It is an ordinary one if no name is free for its object. Pre:
  // nothing is at `location`. Errors: kIo, and those of `content`.
  Status write_file(const RootedDir::Location& location, const Content& content);

 private:
  struct Object {
    std::string name;
    os::FileHandle file;
  };
  struct Search {
    std::vector<Object> candidates;  // they are equal to the content so far
    std::string free_name;
  };

  ObjectWriter(os::FileHandle store, os::FileHandle links, os::WritePacer& pacer)
      : store_(std::move(store)), links_(std::move(links)), pacer_(&pacer) {}

  Search find_candidates(uint64_t size) const;
  bool has_bytes(const Object& object, uint64_t offset, std::string_view bytes);
  bool link_existing(const Object& object) const;
  Status write_object(const std::string& name, const Object* prefix_source, uint64_t prefix_bytes,
                      std::string_view chunk, const Content& content);

  os::FileHandle store_;
  os::FileHandle links_;
  os::WritePacer* pacer_;
  std::string head_;    // the first bytes of the present file
  std::string buffer_;  // for reading an object
};

// Returns the path of a stub's object inside the stub's layer; empty for an ordinary file.
std::string object_of(int file);

enum class LayerForm : uint8_t {
  kPlain,
  kStubs,
  kDamaged,  // it was copied without extended attributes, so its stubs would read as zeros
};
LayerForm form_of(const std::string& layer);

// Removes a layer, and the objects that no other layer uses. If it is interrupted, a second call
// removes the rest. Succeeds if there is no layer. Errors: kIo.
Status remove_layer(const std::string& store, const std::string& layer);

}  // namespace es::layers
