/// Finds configuration and key files that every user of the machine can change or replace.
///
/// Such a user could change every limit. With another key file, the user could take part in gossip, or cut
/// this node off from the cluster.
///
/// The check covers the file itself, after following symlinks, and the directories in which it could be
/// replaced: that of the given path and that of the real file. In a directory with the sticky bit (/tmp),
/// other users can add files but not replace them. This matters only for a configuration directory, where
/// every file is read. Read-only file systems are ignored: the directory of a ConfigMap has mode 0777 but is
/// mounted read-only.
#pragma once

#include <string>
#include <vector>

namespace starling {

/// Returns a warning for each such file or directory; empty if there is no problem, or no file.
std::vector<std::string> writable_by_all(const std::string& config_path);
/// The same for the directories of a file with a secret. The mode of the file itself is checked by
/// `read_secret_file`.
std::vector<std::string> replaceable_by_all(const std::string& secret_path);

}  // namespace starling
