/* An echo node with a thread per request, in C and C++. Its third request has the fault in argv[1]. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

char line[4096], *mode, *volatile nowhere;
int id;
pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

void *handle(void *unused) {
    char src[16], echo[64] = "", *text = strstr(line, "\"echo\":");
    sscanf(strstr(line, "\"src\":"), "\"src\":\"%15[^\"]", src);
    sscanf(strstr(line, "\"msg_id\":"), "\"msg_id\":%d", &id);
    if (text) sscanf(text, "\"echo\":\"%63[^\"]", echo);
    char fault = id == 3 ? *mode : 0;
    if (fault == 'c') *nowhere = 1; // crash
    while (fault == 'd') pthread_mutex_lock(&lock); // deadlock
    while (fault == 'l' && !nowhere); // loop
    if (fault == 'w') *echo = '?'; // wrong
    printf("{\"src\":\"n0\",\"dest\":\"%s\",\"body\":{\"type\":\"%s_ok\",\"in_reply_to\":%d,\"echo\":\"%s\"}}\n",
           src, text ? "echo" : "init", id, echo);
    fflush(stdout);
    return unused;
}

int main(int argc, char **argv) {
    mode = argv[argc - 1];
    for (pthread_t thread; fgets(line, sizeof line, stdin); pthread_join(thread, NULL))
        pthread_create(&thread, NULL, handle, NULL);
}
