# Generates the results that main.mjs takes pictures of, under runs/.
splitbrain test -w lin-kv --node-count 3 --rate 50 --time-limit 40 --latency 10 --nemesis partition \
    --seed 3 --out runs/raft --bin splitbrain -- node raft

while read -r student program; do
    mkdir -p "handed-in/$student"
    cp "$ROOT/harness/tests/fixtures/$program.py" "handed-in/$student/node.py"
done <<END
ada students/counter/right_gossip
ben students/counter/wrong_sends_deltas_once
cleo students/counter/right_durable
dara students/counter/wrong_naive
eli students/counter/wrong_shares_one_total
farid students/counter/right_gossip
gwen nodes/counter_primary
hugo students/counter/wrong_sends_deltas_once
imani students/counter/wrong_naive
jonas students/counter/right_durable
kiran students/counter/right_gossip
lucia students/counter/wrong_sends_deltas_once
END
splitbrain grade counter --all handed-in --out runs/class

for bug in '' ', "--bug", "no-retry"' ', "--bug", "no-retry"' ''; do
    cat >nightly.toml <<END
campaign = { name = "nightly", seeds = 6 }
program = [{ name = "gossip", bin = "splitbrain", args = ["node", "broadcast"$bug] }]
run = [{ workload = "broadcast", time_limit = 5, nemesis = ["partition", "loss"] }]
END
    splitbrain campaign nightly.toml
done
cp -r "$ROOT"/examples/* . && splitbrain campaign campaign.toml
