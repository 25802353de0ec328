# Turns the XML report of one JVM of scripts/test into one line for each class. A skipped test counts as failed.
# Variables: name, status (exit code) and file (log) of the JVM. Appends "PASSED FAILED" to the file `counts`.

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

/^<(failure|error|skipped)[ >\/]/ && !counted {
    counted = 1
    failures[class]++
    why = /^<skipped/ ? "skipped" : attribute("message") != "" ? attribute("message") : attribute("type")
    details[class] = details[class] "         " test ": " substr(why, 1, 400) "\n"
}

END {
    for (i = 1; i <= classes; i++) {
        class = order[i]
        printf "%-6s %-36s %4d tests %6.1f s\n", failures[class] ? "FAILED" : "ok", class, tests[class], seconds[class]
        if (failures[class]) printf "%s         log: %s\n", details[class], file
        failed += failures[class]
        passed += tests[class] - failures[class]
    }
    if (!classes || (status != 0 && !failed)) {
        why = classes ? "" : " and reported no test"
        printf "FAILED %s: its JVM has ended with %d%s\n         log: %s\n", name, status, why, file
        failed = 1
    }
    print passed + 0, failed + 0 >>counts
}
