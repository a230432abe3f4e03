- name: Check that the machine has roles, and that no running member has its name
  ansible.builtin.assert:
    that:
      - fleet_roles != []
      - fleet_name not in fleet_nodes | rejectattr('state', '==', 'down') | map(attribute='name')
    fail_msg: "{{ fleet_home }} has no node. To join, the machine needs poster_roles and a poster_name that no running member has."
    quiet: true

- name: Create the home
  ansible.builtin.file:
    path: "{{ fleet_home }}"
    state: directory
    owner: "{{ fleet_user }}"
    mode: "0700"

- name: Remove the member that a reimaged machine was
  ansible.builtin.command: "{{ fleet_first_cli | format('roster remove ' ~ fleet_member.id) }}"
  delegate_to: "{{ poster_first }}"
  changed_when: true
  when: fleet_member != {}

- name: Pass an invitation to the machine
  block:
    - name: Invite the machine
      ansible.builtin.command: >-
        {{ fleet_first_cli | format('roster invite') }} --expires 1h
        --name {{ fleet_name | quote }} --roles {{ fleet_roles | join(',') | quote }}
        --site {{ poster_site | default(fleet_member.site | default('main')) | quote }}
        --weight {{ poster_weight | default(fleet_member.weight | default(1)) }}
        --miners {{ [poster_miners | default(fleet_member.miners | default([]))] | flatten | join(',') | default('all', true) | quote }}
      delegate_to: "{{ poster_first }}"
      register: fleet_invitation
      changed_when: true
      no_log: true

    # The secrets arrive on standard input, because every user can read a command line.
    - name: Join the mesh
      ansible.builtin.shell:
        cmd: |
          set -e
          read -r api
          if test -n "$api"; then export FULLNODE_API_INFO="$api"; fi
          file=$(mktemp)
          trap 'rm "$file"' EXIT
          cat >"$file"
          chown {{ fleet_user | quote }} "$file"
          {{ fleet_cli | format('init') }} --join "$file" --conf-dir {{ fleet_drop_ins }} {{ fleet_gpus }} {{ poster_init_flags | default('') }}
        stdin: "{{ poster_full_node | default('') | trim }}\n{{ (fleet_invitation.stdout | from_json).invite }}"
      vars:
        fleet_cards: "{{ poster_gpus | string if poster_gpus is string or poster_gpus is number else 'device=' ~ poster_gpus | join(',') }}"
        fleet_gpus: "{{ '--gpus ' ~ ('none' if poster_gpus == [] else fleet_cards) | quote if poster_gpus is defined else '' }}"
      # A node accepts 32 guests at once.
      throttle: 8
      register: fleet_join
      changed_when: true
      no_log: true
  rescue:
    - name: Show the error without the secrets
      ansible.builtin.fail:
        msg: >-
          {{ fleet_name }} has not joined.
          {{ ansible_failed_result.stdout | default('') | regex_findall('^."error":.*') | join }}
          {{ ansible_failed_result.stderr | default('Check the variables of this host.') }}
          {{ 'Its roster entry was removed, so the next run takes the site, weight and miners from the inventory. It was '
          ~ fleet_member | to_json if fleet_member != {} else '' }}

- name: Show the notes of init
  ansible.builtin.debug:
    msg: "{{ (fleet_join.stdout | from_json).notes }}"
