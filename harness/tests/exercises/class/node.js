let count = 0;
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, dest, body } = JSON.parse(line);
  const answer = { type: `${body.type}_ok`, in_reply_to: body.msg_id, id: `${dest}-${count++}` };
  console.log(JSON.stringify({ src: dest, dest: src, body: answer }));
});
