/// Formats log records as lines of text or JSON, without the line end.
///
/// Names and messages may contain any bytes. The result is always a single line without control characters,
/// invisible characters or characters that change the text direction; as JSON it is always valid.
#pragma once

#include <string>
#include <string_view>

#include "log/log_record.hpp"

namespace starling {

/// Appends the message and the fields: `peer suspect: it has missed heartbeats peer=n2
/// address=10.0.0.2:4291`. Values that are empty or contain spaces, quotes or special characters are quoted,
/// and escaped as in JSON.
void append_message(std::string& out, const LogRecord& record);

/// Appends time, level, message and fields. `is_coloured`: adds terminal colours to the level.
void append_text_line(std::string& out, const LogRecord& record, bool is_coloured);

/// Appends the level as the journal of systemd reads it at the start of a line: `<4>` (sd-daemon(3)).
void append_priority(std::string& out, LogLevel level);

/// Appends one JSON object: `ts` (RFC 3339, UTC, milliseconds), `level`, `msg`, `node`, then the fields.
void append_json_line(std::string& out, const LogRecord& record, std::string_view node);

}  // namespace starling
