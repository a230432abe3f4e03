/**
 * A grant is what the operator has authorized by typing the command. Root builds it from its own command line, and
 * trusts nothing else when it answers a request (see index.ts).
 */
import type { Account } from '../service/account.ts';

/** The flags that root acts on. */
export interface Flags {
	readonly home: string;
	readonly config?: string | undefined;
	/** The command's first argument. */
	readonly file?: string;
	readonly out?: string;
	readonly report?: string;
	readonly dir?: string;
	readonly params?: string;
	readonly testParameters?: string;
	readonly source?: readonly string[];
	readonly operatorKey?: string | undefined;
	readonly tokenFile?: string;
	readonly borrow?: boolean;
	readonly name?: string;
	readonly install?: boolean;
	readonly ownUser?: boolean;
	readonly service?: boolean;
}

export interface Grant {
	/** The command, such as `roster add`. */
	readonly words: string;
	readonly flags: Flags;
	/** The home's owner. Absent if the command is not separated, and so has only the rights of its own user. */
	readonly owner?: Account;
	/** The child's pid, if it has a mount namespace of its own. */
	readonly viewer?: number | undefined;
}
