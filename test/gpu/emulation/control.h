/* Tests steer the emulators through files in the folder EMULATION_CONTROL. */
#pragma once
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static inline const char *control_file(const char *name) {
	static __thread char path[4096];
	snprintf(path, sizeof path, "%s/%s", getenv("EMULATION_CONTROL"), name);
	return path;
}

static inline int is_set(const char *flag) {
	return access(control_file(flag), F_OK) == 0;
}

/* The number in a control file, or `usual` without that file. */
static inline long setting(const char *name, long usual) {
	FILE *file = fopen(control_file(name), "r");
	if (file == NULL) return usual;
	long value;
	if (fscanf(file, "%ld", &value) != 1) value = usual;
	fclose(file);
	return value;
}

static inline int compute_capability(void) {
	return setting("capability", 9);
}

static inline void add_line(const char *name, const char *line) {
	FILE *file = fopen(control_file(name), "a");
	if (file == NULL) return;
	fprintf(file, "%s\n", line);
	fclose(file);
}

/* Adds a line to `launches`. The kernel then does not finish while `hold` exists. */
static inline void on_launch(const char *backend) {
	add_line("launches", backend);
	while (is_set("hold")) usleep(10000);
}
