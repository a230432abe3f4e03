/* Tests steer the emulators through files in the folder EMULATION_CONTROL. */
#pragma once
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *control_file(const char *name) {
	static __thread char path[4096];
	snprintf(path, sizeof path, "%s/%s", getenv("EMULATION_CONTROL"), name);
	return path;
}

static int is_set(const char *flag) {
	return access(control_file(flag), F_OK) == 0;
}

/* Adds a line to `launches`. The kernel then does not finish while `hold` exists. */
static void on_launch(const char *backend) {
	FILE *launches = fopen(control_file("launches"), "a");
	fprintf(launches, "%s\n", backend);
	fclose(launches);
	while (is_set("hold")) usleep(10000);
}
