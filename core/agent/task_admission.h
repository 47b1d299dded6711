#pragma once
// TaskAdmission: decides in which state a task enters this node, whether it comes from a leader or
// from the disk. The TaskController takes it from there.

#include "core/agent/task_controller.h"

namespace es::agent {

class TaskAdmission {
 public:
  // All arguments belong to the Agent, and outlive this object.
  TaskAdmission(const NodeDescription& node, TaskController& controller,
                std::vector<Effect>& effects)
      : node_(node), controller_(controller), effects_(effects) {}

  // Takes the records of an earlier run, and the containers that were found.
  void restore(WallTime wall, std::vector<TaskRecord> records,
               const std::vector<ports::AdoptedContainer>& containers);
  // Accepts or rejects a new task. The desired state of a known task may have changed.
  void accept(WallTime wall, const Task& task);

 private:
  void note_needs(LocalTask& local) const;
  void recover_from_reboot(WallTime wall, LocalTask& local);

  const NodeDescription& node_;
  TaskController& controller_;
  LocalTasks& tasks_ = controller_.tasks();
  std::vector<Effect>& effects_;
};

}  // namespace es::agent
