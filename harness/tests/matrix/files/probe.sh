#!/bin/sh
# An echo node for flags.txt. It exits if the sandbox differs from the default. command.sh fills in the next line.
mode=MODE secret=SECRET
[ -z "$PROBE" ] && [ ! -e "$secret" ] && ! ulimit -a | grep -q $((999 * 1024)) || exit 9
echo started >&2
while read -r line; do
    edit=
    case $mode:$line in
        heavy:*'"init"'*) head -c 3000000 /dev/zero >file && while :; do :; done ;;
        *'"init"'*) ;;
        noisy:*) echo debug ;;
        busy:*'"msg_id":'[2468]*) edit='s/"echo_ok"/"error","code":11/' ;;
        wrong:*) edit='s/"echo":"/&x/' ;;
    esac
    printf '%s\n' "$line" | sed -E 's/"src"/"to"/; s/"dest"/"src"/; s/"to"/"dest"/; s/"msg_id"/"in_reply_to"/
        s/"type":"[a-z]*/&_ok/;'"$edit"
done
