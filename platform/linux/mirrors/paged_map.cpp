#include "platform/linux/mirrors/paged_map.h"

#include <algorithm>

namespace es::mirrors {

// Pre: there is a page. The first one also has the keys before its own first key.
size_t PagedRows::page_for(std::string_view key) const {
  const auto begins_after = [&](size_t page) {
    return page >= pages_.size() || (page > 0 && key < pages_[page]->first_key());
  };
  if (!begins_after(last_page_) && begins_after(last_page_ + 1)) return last_page_;
  const auto next = std::partition_point(
      pages_.begin() + 1, pages_.end(), [&](const auto& page) { return page->first_key() <= key; });
  return last_page_ = static_cast<size_t>(next - pages_.begin() - 1);
}

Page& PagedRows::own_page(size_t number) {
  std::shared_ptr<Page>& page = pages_[number];
  page->load();
  if (page.use_count() == 1) return *page;
  auto copy = std::make_shared<Page>(spill_, page->first_key());
  copy->append(*page, 0);
  return *(page = std::move(copy));
}

std::optional<PagedRows::Row> PagedRows::first_from(std::string_view key) const {
  if (pages_.empty()) return std::nullopt;
  spill_->trim();
  for (size_t number = page_for(key); number < pages_.size(); ++number) {
    const Page& page = pages_[number]->load();
    if (const size_t row = page.lower_bound(key); row < page.row_count())
      return Row(page.key(row), page.value(row));
  }
  return std::nullopt;
}

void PagedRows::put(std::string_view key, std::string_view value) {
  constexpr size_t kRowOverheadBytes = 8;
  spill_->trim();
  if (!spill_->status().ok()) return;  // memory must not grow until the caller asks
  if (pages_.empty()) pages_.push_back(std::make_shared<Page>(spill_, std::string()));
  const size_t number = page_for(key);
  const Page& before = pages_[number]->load();
  const size_t row = before.lower_bound(key);
  const bool exists = row < before.row_count() && before.key(row) == key;
  if (exists && before.value(row) == value) return;  // an unchanged page is not written again
  Page& page = own_page(number);
  if (exists) page.erase(row, row + 1);
  size_ += exists ? 0 : 1;
  const size_t count = page.row_count();
  if (count == 0 || page.size_bytes() + kRowOverheadBytes + key.size() + value.size() <= kPageBytes)
    return page.insert(row, key, value);
  // Rows that come in their order fill each page.
  const size_t kept = row == count ? count : count / 2;
  auto next = std::make_shared<Page>(spill_, std::string(kept == count ? key : page.key(kept)));
  next->append(page, kept);
  page.erase(kept, count);
  if (row > kept || kept == count)
    next->insert(row - kept, key, value);
  else
    page.insert(row, key, value);
  pages_.insert(pages_.begin() + static_cast<ptrdiff_t>(number) + 1, std::move(next));
}

void PagedRows::erase(std::string_view begin, std::string_view end) {
  for (size_t number = pages_.empty() ? 0 : page_for(begin);
       number < pages_.size() && (number == 0 || pages_[number]->first_key() < end);) {
    spill_->trim();
    const Page& before = pages_[number]->load();
    const size_t first = before.lower_bound(begin);
    const size_t last = before.lower_bound(end);
    const bool is_last = last < before.row_count();
    if (first < last) own_page(number).erase(first, last);
    size_ -= last - first;
    // Otherwise, years of removals would leave a page for each file that has survived them.
    const Page& page = *pages_[number];
    const bool joins = first < last && number > 0 &&
                       pages_[number - 1]->size_bytes() + page.size_bytes() <= kPageBytes / 2;
    if (joins) own_page(number - 1).append(page, 0);
    if (joins || page.row_count() == 0)
      pages_.erase(pages_.begin() + static_cast<ptrdiff_t>(number));
    else
      ++number;
    if (is_last) return;
  }
}

}  // namespace es::mirrors
