# Turns the XML report of one JVM of scripts/test into one line for each class. A failure gets its test, its message,
# its lines in the source, and the end of its log. A skipped test counts as failed, unless the host lacks what it needs.
# Variables: name, status (exit code) and file (log) of the JVM; lacking (names between spaces).
# Appends "PASSED FAILED" to the file `counts`, and one of these names for each skipped test to the file `left_out`.

function attribute(key,   value) {
    if (!match($0, " " key "=\"[^\"]*\"")) return ""
    value = substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 4)
    gsub(/&lt;/, "<", value)
    gsub(/&gt;/, ">", value)
    gsub(/&quot;/, "\"", value)
    gsub(/&#10;/, " ", value)
    gsub(/&amp;/, "\\&", value)
    return value
}

/^<testcase / {
    class = attribute("classname")
    sub(/.*\./, "", class)
    sub(/\$.*/, "", class)
    if (!(class in tests)) order[++classes] = class
    tests[class]++
    seconds[class] += attribute("time")
    test = attribute("name")
    counted = 0
}

/^<skipped/ && match($0, /keelfs\.without\.[a-z0-9-]+/) {
    need = substr($0, RSTART, RLENGTH)
    sub(/.*\./, "", need)
    if (index(lacking, " " need " ")) {
        print need >>left_out
        tests[class]--
        next
    }
}

/^<(failure|error|skipped)[ >\/]/ && !counted {
    counted = 1
    frames = 0
    failures[class]++
    why = /^<skipped/ ? "skipped" : attribute("message") != "" ? attribute("message") : attribute("type")
    # A message with line ends goes on in the next lines.
    if (why == "" && match($0, / message="/)) why = substr($0, RSTART + RLENGTH)
    details[class] = details[class] "         " test ": " substr(why, 1, 400) "\n"
}

# The first frame of Keelfs, and the first frames of test classes.
counted && /^\tat (app\/\/)?org\.keelfs\./ && (!frames || (frames < 4 && /(Test|Fuzzer|Contract)\.java/)) {
    frames++
    details[class] = details[class] "           " substr($0, 2) "\n"
}

# Prints the lines of the log before the first failure of a class, else its last lines. JUnit marks the start and the
# end of each test there.
function print_log(class,   line, lines, count, at) {
    while ((getline line <file) > 0) {
        if (line ~ / :: STARTED$/) count = 0
        if (line ~ / :: FAILED$/ && index(line, " " class " ")) break
        lines[++count % 15] = line
    }
    close(file)
    printf "         log: %s\n", file
    for (at = count < 15 ? 1 : count - 14; at <= count; at++) print "         | " substr(lines[at % 15], 1, 200)
}

END {
    for (i = 1; i <= classes; i++) {
        class = order[i]
        verdict = failures[class] ? "FAILED" : tests[class] ? "ok" : "none"
        printf "%-6s %-36s %4d tests %6.1f s\n%s", verdict, class, tests[class], seconds[class], details[class]
        if (failures[class]) print_log(class)
        failed += failures[class]
        passed += tests[class] - failures[class]
    }
    if (!classes || (status != 0 && !failed)) {
        printf "FAILED %s: its JVM has ended with %d%s\n", name, status, classes ? "" : " and reported no test"
        print_log("")
        failed = 1
    }
    print passed + 0, failed + 0 >>counts
}
