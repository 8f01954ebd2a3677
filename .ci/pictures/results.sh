# Generates the results that main.mjs takes pictures of, under runs/.
splitbrain test -w lin-kv --node-count 3 --rate 50 --time-limit 40 --latency 10 --nemesis partition \
    --seed 3 --out runs/raft --bin splitbrain -- node raft

"$ROOT/harness/tests/fixtures/class/hand-in"
splitbrain grade unique-ids --all handed-in --out runs/class

for bug in '' ', "--bug", "no-retry"' ', "--bug", "no-retry"' ''; do
    cat >nightly.toml <<END
campaign = { name = "nightly", seeds = 6 }
program = [{ name = "gossip", bin = "splitbrain", args = ["node", "broadcast"$bug] }]
run = [{ workload = "broadcast", time_limit = 5, nemesis = ["partition", "loss"] }]
END
    splitbrain campaign nightly.toml
done
cp -r "$ROOT"/examples/* . && splitbrain campaign campaign.toml
