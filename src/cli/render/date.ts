/** `2026-01-31 14:05:09`, in UTC. */
export function dateText(wallMs: number): string {
	return new Date(wallMs).toISOString().slice(0, -5).replace('T', ' ');
}
