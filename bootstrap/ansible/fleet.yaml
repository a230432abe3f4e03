# Installs, configures and upgrades the machines of the group `poster`. See docs/fleets.md#roll-out-with-ansible.
#   ansible-playbook -i inventory.yaml -e poster_archive=poster-node-VERSION-linux-x64.tar.gz fleet.yaml
- name: Unpack the archive, and start the nodes that do not run
  hosts: poster
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check the inputs
      ansible.builtin.assert:
        that:
          - poster_archive is defined and fleet_archive is file
          - poster_first is defined and poster_first in groups.poster
          - not ansible_check_mode
        fail_msg: Set poster_archive to the release archive and poster_first to a host of the group. Omit --check.
        quiet: true

    - name: Read the mesh on the first node # noqa: run-once[task]
      ansible.builtin.command: "{{ fleet_first_cli | format(item) }}"
      loop: [roster show, nodes, alerts]
      delegate_to: "{{ poster_first }}"
      run_once: true
      register: fleet_mesh
      changed_when: false

    - name: Hash the archive
      ansible.builtin.stat:
        path: "{{ fleet_archive }}"
        checksum_algorithm: sha256
      delegate_to: localhost
      become: false
      vars:
        ansible_become: false
      register: fleet_archive_file

    - name: Look at the machine # noqa: risky-shell-pipe
      ansible.builtin.shell: |
        if test -d {{ fleet_release }}; then echo unpacked; fi
        if test -e {{ fleet_home | quote }}/identity.key; then echo joined; fi
        if test -e {{ fleet_baseline_file }}; then echo unchecked; fi
        if {{ fleet_cli | format('config show') }} | grep -qE '"key":"(miner_software|lotus_worker)'; then echo software; fi
        program=$(readlink "/proc/$(systemctl show --value -p MainPID poster-node)/exe") && echo running
        case $program in *{{ fleet_release | basename }}/*) echo current; esac
      register: fleet_state
      changed_when: false

    - name: Check that a member matches the roster
      ansible.builtin.assert:
        that: fleet_member != {} and fleet_roles in [[], fleet_member.roles | sort] and 'joined' in fleet_state.stdout
        fail_msg: >-
          This machine has a node, but its home is not {{ fleet_home }}, or the roster has no {{ fleet_name }} with these roles.
          Compare poster_user, poster_home, poster_name and poster_roles with `poster-node roster show`.
        quiet: true
      when: fleet_state.stdout is search('joined|running')

    - name: Install the archive beside the older ones
      when: "'unpacked' not in fleet_state.stdout"
      block:
        - name: Copy the archive
          ansible.builtin.copy:
            src: "{{ fleet_archive }}"
            dest: "{{ fleet_release }}.tar.gz"
            mode: "0644"

        - name: Unpack the archive, and try its program
          ansible.builtin.shell:
            cmd: |
              set -e
              install -d {{ fleet_release }}.part
              tar -xzf {{ fleet_release }}.tar.gz --strip-components=1 -C {{ fleet_release }}.part
              rm {{ fleet_release }}.tar.gz
              {{ fleet_release }}.part/bin/poster-node --version
              mv {{ fleet_release }}.part {{ fleet_release }}
            creates: "{{ fleet_release }}"

    - name: Start a node that does not run
      when: "'running' not in fleet_state.stdout"
      block:
        - name: Create the user
          ansible.builtin.user:
            name: "{{ fleet_user }}"
            system: true

        - name: Write the settings
          ansible.builtin.import_tasks: tasks/settings.yaml

        - name: Join and start
          ansible.builtin.import_tasks: tasks/start.yaml

    # A node that failed its check in an earlier run must pass before any other restarts.
    - name: Rank the nodes, an unchecked one first, then those beside miner software, with [alerts] and with the chain role
      ansible.builtin.set_fact:
        fleet_rank:
          - "{{ 'unchecked' not in fleet_state.stdout }}"
          - "{{ 'software' not in fleet_state.stdout }}"
          - "{{ fleet_name not in fleet_notifiers }}"
          - "{{ 'chain' not in fleet_member.roles | default([]) }}"

    - name: Put the nodes in that order
      ansible.builtin.add_host:
        name: "{{ item }}"
        groups: fleet_ordered
      loop: "{{ ansible_play_hosts | map('extract', hostvars, 'fleet_rank') | zip(ansible_play_hosts) | sort | map('last') }}"
      changed_when: false

- name: Update and check one node at a time
  hosts: fleet_ordered
  serial: 1
  become: true
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Update a node that was running
      when: "'running' in fleet_state.stdout"
      block:
        - name: Write the settings
          ansible.builtin.import_tasks: tasks/settings.yaml

        - name: Restart for another archive, or for a setting that needs it
          ansible.builtin.include_tasks: tasks/restart.yaml
          when: "'current' not in fleet_state.stdout or (fleet_reload.stdout | from_json).needsRestart != []"

    # The file also holds the token, which must not reach the output.
    - name: Read the node's address
      ansible.builtin.command: grep -o 'http://[^"]*' {{ fleet_home | quote }}/control.json
      register: fleet_url
      until: fleet_url.rc == 0
      retries: 60
      changed_when: false

    - name: Wait until the node is healthy (`poster-node status` shows why it is not)
      ansible.builtin.uri:
        url: "{{ fleet_url.stdout }}/healthz"
        use_proxy: false
      register: fleet_health
      until: fleet_health is success
      retries: 60

    - name: Check a node that this run or an earlier one has restarted
      ansible.builtin.include_tasks: tasks/check.yaml
      when: fleet_baseline_saved is defined or 'unchecked' in fleet_state.stdout
