#include "tests/rpc/inventory/workbook_builder.h"

#include <glog/logging.h>
#include <zip.h>

namespace blixard::rpc::inventory {

std::string Zip(const std::map<std::string, std::string>& entries) {
  zip_source_t* const buffer = zip_source_buffer_create(nullptr, 0, 0, nullptr);
  zip_t* const zip = zip_open_from_source(buffer, ZIP_TRUNCATE, nullptr);
  CHECK(zip != nullptr);
  zip_source_keep(buffer);
  for (const auto& [name, text] : entries) {
    CHECK_GE(
        zip_file_add(zip, name.c_str(), zip_source_buffer(zip, text.data(), text.size(), 0), 0), 0);
  }
  CHECK_EQ(zip_close(zip), 0);
  zip_stat_t stat;
  CHECK_EQ(zip_source_stat(buffer, &stat), 0);
  std::string bytes(stat.size, '\0');
  CHECK_EQ(zip_source_open(buffer), 0);
  CHECK_GT(zip_source_read(buffer, bytes.data(), bytes.size()), 0);
  zip_source_close(buffer);
  zip_source_free(buffer);
  return bytes;
}

std::string Workbook(const WorkbookParts& parts) {
  return Zip({
      {"xl/workbook.xml", R"(<workbook xmlns:r="urn:r"><sheets>
         <sheet name="vInfo" r:id="a"/><sheet name="vHost" r:id="b"/></sheets></workbook>)"},
      {"xl/_rels/workbook.xml.rels", R"(<Relationships>
         <Relationship Id="b" Target="/xl/worksheets/sheet1.xml"/>
         <Relationship Id="a" Target="worksheets/sheet2.xml"/>
         <Relationship Id="c" Type="urn:r/sharedStrings" Target="sharedStrings.xml"/>
         </Relationships>)"},
      {"xl/worksheets/sheet1.xml", parts.sheet},
      {"xl/worksheets/sheet2.xml", "<worksheet/>"},
      {"xl/sharedStrings.xml", parts.strings},
  });
}

WorkbookParts SampleHosts() {
  return {.sheet = R"(<x:worksheet xmlns:x="urn:x"><x:sheetData>
    <x:row r="1"><x:c r="A1" t="inlineStr"><x:is><x:t>Report</x:t></x:is></x:c></x:row>
    <row r="3"><c t="s"><v>0</v></c><c t="s"><v>1</v></c><c t="s"><v>2</v></c>
      <c t="s"><v>3</v></c><c t="s"><v>4</v></c></row>
    <row><c r="A4" t="s"><v>5</v></c><c r="C4"><f>2*8</f><v>16</v></c>
      <c r="D4"><v>2.62144E5</v></c><c r="E4" t="b"><v>1</v></c><c r="XFD4"/></row>
    <row><c t="inlineStr"><is><t>b</t></is></c><c t="str"><v>R&amp;D</v></c>
      <c><v>8</v></c><c><v>1024</v></c></row>
    </x:sheetData></x:worksheet>)",
          .strings = R"(<sst><si><t>Host</t></si><si><t>Cluster</t></si><si><t># Cores</t></si>
    <si><t># Memory</t></si><si><t>in Maintenance Mode</t></si>
    <si><r><t>es</t></r><r><t>x</t></r><rPh><t>phonetic</t></rPh></si></sst>)"};
}

}  // namespace blixard::rpc::inventory
