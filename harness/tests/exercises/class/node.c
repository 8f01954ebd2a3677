#include <stdio.h>
#include <string.h>

int main(void) {
    char line[4096], src[16], me[16], type[16];
    for (int count = 0, id; fgets(line, sizeof line, stdin); count++) {
        sscanf(strstr(line, "\"src\""), "\"src\":\"%15[^\"]", src);
        sscanf(strstr(line, "\"dest\""), "\"dest\":\"%15[^\"]", me);
        sscanf(strstr(line, "\"type\""), "\"type\":\"%15[^\"]", type);
        sscanf(strstr(line, "\"msg_id\""), "\"msg_id\":%d", &id);
        printf("{\"src\":\"%s\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",", me, src, type);
        printf("\"in_reply_to\":%d,\"id\":\"%s-%d\"}}\n", id, me, count);
        fflush(stdout);
    }
}
