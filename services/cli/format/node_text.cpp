#include "services/cli/format/node_text.h"

#include "services/cli/format/inspect.h"

namespace es::cli {

std::string usb_text(const Json& device) {
  const std::string vendor = text_at(device, "/VendorID");
  const std::string serial = text_at(device, "/SerialNumber");
  if (vendor.empty()) return {};
  return vendor + ":" + text_at(device, "/ProductID") + (serial.empty() ? "" : " " + serial);
}

std::string device_list_text(const Json& device, const char* pointer) {
  std::string text;
  for (const Json& one : value_at(device, pointer))
    text += (text.empty() ? "" : ", ") + text_of(one);
  return text;
}

std::string device_lines(const Json& devices) {
  std::string out = devices.empty() ? "" : "Devices:\n";
  const auto add = [&out](const char* name, const std::string& value) {
    if (!value.empty()) out += pretty_line(2, name, value);
  };
  for (const Json& device : devices) {
    out += pretty_line(1, text_at(device, "/Path"), text_at(device, "/Class"));
    add("USB", usb_text(device));
    add("Other names", device_list_text(device, "/Aliases"));
    add("Used by", device_list_text(device, "/Tasks"));
  }
  return out;
}

std::string floating_text(const Json& floating) {
  std::string text = text_at(floating, "/Addr");
  const std::string name = text_at(floating, "/Holder");
  const std::string ip = text_at(floating, "/HolderAddr");
  const std::string error = text_at(floating, "/Error");
  if (!ip.empty()) text += ", held by " + (name.empty() ? ip : name + " (" + ip + ")");
  if (!error.empty()) return text + ": " + error;
  if (!flag_at(floating, "/OnLAN"))
    text += ": the holder is unknown, because this node has no link to that network";
  return text;
}

}  // namespace es::cli
