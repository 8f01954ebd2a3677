# Generates each kind of HTML report, for pages.mjs to test.
run() { splitbrain test --seed 1 --time-limit 5 "$@"; }

run -w broadcast --rate 20 --nemesis partition,loss,duplicate --out lost --bin splitbrain -- node broadcast --bug no-retry
run -w lin-kv --seed 2 --rate 100 --latency 30 --node-count 3 --out stale --bin splitbrain -- node lin-kv --bug cached-reads
run -w echo --out absent --bin ./absent
run -w echo --node-count 1 --out hostile --bin python3 -- -c '
import json, sys
evil = "</script><img src=x onerror=alert(1)>"
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    print(evil, file=sys.stderr, flush=True)
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "echo": evil}
    print(json.dumps({"src": "n0", "dest": message["src"], "body": answer}), flush=True)'
splitbrain test quorum-kv-http --out http --bin splitbrain -- node quorum-kv
splitbrain grade counter --item cluster --seed 1 --out grade --bin splitbrain -- node g-counter --bug local-only
mkdir history
splitbrain check stale/history.jsonl --model kv --html history/report.html
echo 'campaign = { name = "c", seeds = 2, zoo = true }
run = [{ workload = "echo", time_limit = 2 }]' >campaign.toml
splitbrain campaign campaign.toml --out campaign
splitbrain campaign campaign.toml --out second-campaign

mkdir -p students/right students/wrong students/undecided
cp "$ROOT/harness/tests/exercises/class/node.py" students/right
sed 's/count += 1/count = 1/' students/right/node.py >students/wrong/node.py
{
    echo 'suite = { name = "ids", title = "Unique IDs" }'
    for id in a b c; do
        printf '[[item]]\nid = "%s"\nkind = "run"\nworkload = "unique-ids"\n' "$id"
        printf 'node_count = 1\nrate = 20\ntime_limit = 0.5\n'
    done
} >ids.toml
splitbrain grade ids.toml --all students --out class
