/** Commands for the keys that may sign the roster and operator commands. */
import { type Command, Option } from 'commander';
import { command, nameText, pathText, signingCommand } from '../arguments/options.ts';

const ADD_HELP = `
Without --out and --id, the new key becomes this home's operator.key.

Examples:
  poster-node roster operator add spare --out /media/usb/spare.key
  poster-node roster operator add second --operator-key /media/usb/spare.key`;

export function addRosterOperatorCommands(operator: Command): void {
	command(operator, 'list', 'list the operator keys').action(async (options) =>
		(await import('../commands/roster-operator.ts')).rosterOperatorList(options),
	);
	signingCommand(operator, 'add', 'create an operator key and add it')
		.argument('<name>', 'unique key name, such as spare', nameText)
		.option('--out <file>', 'write the new key to this file, outside the home', pathText)
		.addOption(new Option('--id <key id>', 'add an existing key instead of creating one').conflicts('out'))
		.addHelpText('after', ADD_HELP)
		.action(async (name, options) => (await import('../commands/roster-operator.ts')).rosterOperatorAdd(options, name));
	signingCommand(operator, 'remove <key>', 'remove an operator key for good, by name or id; another key must sign', [
		'roster operator remove first --operator-key /media/usb/spare.key',
	]).action(async (key, options) =>
		(await import('../commands/roster-operator.ts')).rosterOperatorRemove(options, key),
	);
}
