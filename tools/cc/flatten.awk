# Prints its input with each #include of a project header replaced by that header, once. `project` lists their paths.
function expand(line,    name, i, path, text) {
  if (line !~ /^#include "/) { print line; return }
  name = substr(line, 11)
  name = "/" substr(name, 1, index(name, "\"") - 1)
  for (i in paths) if (substr("/" paths[i], length(paths[i]) + 2 - length(name)) == name) path = paths[i]
  if (path == "") { print line; return }
  if (seen[path]++) return
  while ((getline text < path) > 0) expand(text)
  close(path)
}

BEGIN { split(project, paths, " ") }
{ expand($0) }
