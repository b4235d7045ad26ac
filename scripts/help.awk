# Lists the Makefile's targets that have a description, under the headings of its sections.
BEGIN { FS = ":.*## " }
/^## / { print separator substr($0, 4); separator = "\n" }
/^[a-z0-9-]+:.*## / { printf "  make %-15s %s\n", $1, $2 }
