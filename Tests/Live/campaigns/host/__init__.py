"""The package, the image and the chart in a virtual machine, behind `Scripts/campaign host`."""
