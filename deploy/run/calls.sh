# shellcheck shell=sh disable=SC2154
# Places the first calls. Sourced by run.sh, whose variables it uses.

# The numbers that the callers heard, for the closing screen.
numbers=''

# show_calls: places a call to each node of a cluster. Sets final to no unless every caller hears a FINAL number.
show_calls() {
    final=yes
    printf '\nA call to each node. The callers hear:\n\n'
    for i in $every; do
        # The joins restart etcd's members, which can outlast the default wait on a slow machine.
        heard=$("$build/bin/agicall" -c "$(home "$i")/tally.conf" /count hits wait=7s </dev/null) ||
            { say "the call to node-$i failed"; stop 1; }
        heard=$(echo "$heard" | sed -n 's/^AGISTATUS=.* TALLY_STATUS=\([A-Z]*\)  TALLY_NUMBER=\([0-9]*\).*/\2  \1/p')
        printf '    node-%s  %s\n' "$i" "$heard"
        numbers=${numbers:+$numbers, }${heard%% *}
        [ "${heard##* }" = FINAL ] || final=no
    done
}

# totals: what each node says of the counter hits.
totals() { for i in $every; do ctl "$i" get hits || echo "?"; done; }

# call_node: places a call to the only node, and shows the dialogue.
call_node() {
    url=agi://127.0.0.1:$port/hits
    printf '\nA call to %s; > is what Asterisk would send, < what Tally sends:\n\n' "$url"
    "$build/bin/agicall" -c "$dir/tally.conf" --numbers "$dir/heard" /hits </dev/null ||
        { say "the call failed"; stop 1; }
    numbers=$(tail -n 1 "$dir/heard")
    rm -f "$dir/heard"
}

# call_cluster: calls each node, and shows that their totals converge.
call_cluster() {
    show_calls
    if [ "$final" = no ]; then
        echo
        [ "$etcd" = no ] || { echo "The status of node-1:" && ctl 1 status | sed '/^$/,$d'; } >&2
        say "without etcd, numbers are PROVISIONAL: two nodes that count at the same moment may return the same number." \
            "Everything else works, and the totals are exact"
    fi
    until [ "$(totals | sort -u | wc -l)" -eq 1 ] &&
        [ "$(ctl 1 --json peers | grep -c '"behind":0,')" -eq $((nodes - 1)) ]; do
        tries=$((tries + 1))
        [ "$tries" -le 900 ] || { say "the nodes' totals did not converge"; stop 1; }
        sleep 0.1
    done
    printf '\nThe counter hits at each node:\n\n'
    for i in $every; do printf '    node-%s  %s\n' "$i" "$(ctl "$i" get hits)"; done
    printf '\nThe nodes, as node-1 sees them:\n\n'
    ctl 1 cluster
}
