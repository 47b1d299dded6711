#pragma once
// The words in which messages mention `volume abandon`. They follow the ways that keep the data.

#include <string>

namespace es {

// `arguments` is the name of the volume, with any flags.
inline std::string abandon_advice(const std::string& arguments) {
  return "as a last resort, `edgeswarm volume abandon " + arguments +
         "` starts empty, and loses all its data";
}

}  // namespace es
