"""A correct client that first probes every replica, and ignores the status of its writes."""
import http.client, json, os


def request(peer, method, path, body=None):
    address = os.environ[f"PEER_{peer}_HOST"], int(os.environ[f"PEER_{peer}_PORT"])
    connection = http.client.HTTPConnection(*address, timeout=4)
    connection.request(method, path, body)
    return connection.getresponse().read()


for peer in "PEER0", "PEER1", "PEER2":
    request(peer, "GET", "/health")
request("PEER0", "PUT", "/kv/k1", "alpha")
request("PEER1", "PUT", "/kv/k2", "beta")
with open("result.txt", "w") as file:
    for key in "k1", "k2":
        value = json.loads(request("PEER2", "GET", f"/kv/{key}")).get("value", "")
        print(f"{key}={value}", file=file)
