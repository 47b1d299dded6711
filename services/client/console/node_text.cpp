#include "services/client/console/node_text.h"

#include "services/client/console/inspect.h"

namespace es::client {

std::string usb_text(const Json& device) {
  const std::string vendor = text_at(device, "/VendorID");
  const std::string serial = text_at(device, "/SerialNumber");
  if (vendor.empty()) return {};
  return vendor + ":" + text_at(device, "/ProductID") + (serial.empty() ? "" : " " + serial);
}

std::string device_lines(const Json& devices) {
  std::string out = devices.empty() ? "" : "Devices:\n";
  for (const Json& device : devices) {
    out += pretty_line(1, text_at(device, "/Path"), text_at(device, "/Class"));
    out += optional_line(2, "USB", usb_text(device));
    out += optional_line(2, "Other names", list_text(value_at(device, "/Aliases"), ", "));
    out += optional_line(2, "Used by", list_text(value_at(device, "/Tasks"), ", "));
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

}  // namespace es::client
