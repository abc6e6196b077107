#!/bin/sh
# one node and clusters, simulated: thousands of crashes, failing disks and networks; and that each broken rule is noticed
# It only computes: it runs beside the others.
. tests/parts/lib.sh

build release sim || exit 0
sim=$(build_folder release)/bin/sim

# same_twice OPTIONS...: one history, two times.
same_twice() {
    first=$("$sim" "$@" | grep '^hash') && second=$("$sim" "$@" | grep '^hash') &&
        echo "$first, $second" && [ "$first" = "$second" ]
}

for seed in 1 10 17; do
    step "seed $seed gives the same history twice" same_twice --seed "$seed" || :
    step "cluster seed $seed gives the same history twice" same_twice --cluster --seed "$seed" || :
    step "joins seed $seed gives the same history twice" same_twice --joins --seed "$seed" || :
done

# seeds OPTION WHAT COUNT FROM: FROM 1 are the same each time, `date` others: a seed says it all, so what breaks can
# be played again.
seeds() { echo "$3 $2 seeds from $4: \"\$sim\" $1 --seeds $4..$(($4 + $3 - 1))"; }
new=$(($(date +%s) * 1000))
export sim
rm -f "$TALLY_LOGS/$PART"-*_seeds_from_*.log
{
    if [ "$TALLY_LONG" -eq 0 ]; then
        # No new ones here: one history in many thousands may still break a promise of the model's (seeds.txt), and a
        # run of the tests must not end by that chance.
        seeds --cluster cluster 200 1
        seeds --notes notes 100 1
        seeds --limits limits 100 1
        seeds --joins joins 200 1
        seeds "" node 60 1
        seeds "" node 30 "$new"
        echo 'one node is dead while the disks of the others fill up: "$sim" --month'
    else
        seeds --cluster cluster 10000 1
        seeds --cluster cluster 10000 "$new"
        seeds --notes notes 10000 1
        seeds --limits limits 10000 1
        seeds --joins joins 10000 1
        seeds "" node 10000 1
        seeds "" node 10000 "$new"
        echo 'one node is dead for 30 days at 100 calls a second: "$sim" --month --hours 720'
    fi
    cat <<'END'
each mutant of a node is noticed: "$sim" --mutants
each mutant of a cluster is noticed: "$sim" --cluster --mutants
each mutant of notes is noticed: "$sim" --notes --mutants
each mutant of limits is noticed: "$sim" --limits --mutants
each mutant of joins is noticed: "$sim" --joins --mutants
seeds that failed once: "$sim" --kept tests/simulation/seeds.txt
END
} | beside
for log in "$TALLY_LOGS/$PART"-*_seeds_from_*.log; do sed -n 's/^/   /; /histories/,$p' "$log"; done

if build asan sim; then
    sanitizers asan
    sim=$(build_folder asan)/bin/sim
    beside <<'END'
10 seeds with AddressSanitizer and UBSan: "$sim" --seeds 1..10
20 cluster seeds with AddressSanitizer and UBSan: "$sim" --cluster --seeds 1..20
10 notes seeds with AddressSanitizer and UBSan: "$sim" --notes --seeds 1..10
10 limits seeds with AddressSanitizer and UBSan: "$sim" --limits --seeds 1..10
10 joins seeds with AddressSanitizer and UBSan: "$sim" --joins --seeds 1..10
one seed leaves no memory behind: "$sim" --seed 3
one cluster seed leaves no memory behind: "$sim" --cluster --seed 3
one joins seed leaves no memory behind: "$sim" --joins --seed 3
END
    reports_none asan || :
fi
